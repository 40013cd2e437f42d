// A placeholder. The plugin serves this module with its cluster's name, and with the kubectl flags that select that cluster.

export const connection = { cluster: "", options: "" };
