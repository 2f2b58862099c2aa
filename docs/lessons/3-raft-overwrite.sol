0 0: milk
