0 0: red
1 0: blue
