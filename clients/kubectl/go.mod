module holdfast.dev/kubectl-holdfast

go 1.22
