0 0: tea
1 0: milk
