COMMIT
COMMIT
colour:blue
