0 0: blue
