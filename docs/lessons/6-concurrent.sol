colour:blue
colour:teal
