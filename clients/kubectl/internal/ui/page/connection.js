// The plugin serves this module with the name of its cluster, and with the options that a copied command needs to reach it.

export const connection = { cluster: "", options: "" };
