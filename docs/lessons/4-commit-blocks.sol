COMMIT
COMMIT
drink:ERR_CONN
drink:milk
