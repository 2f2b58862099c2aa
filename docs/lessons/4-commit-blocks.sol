COMMIT
COMMIT
colour:ERR_CONN
colour:blue
