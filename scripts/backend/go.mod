module ferrolb.invalid/backend

go 1.27
