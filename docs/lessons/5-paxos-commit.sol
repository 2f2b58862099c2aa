COMMIT
COMMIT
drink:milk
