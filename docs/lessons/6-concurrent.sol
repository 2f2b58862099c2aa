drink:milk
drink:water
