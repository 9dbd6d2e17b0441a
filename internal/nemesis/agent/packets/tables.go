package packets

// This file creates and removes the agent's tables of nftables.
//
// Since Linux 5.12 the netlink socket that creates a table can own it, and the kernel removes the table when the agent
// ends, in whatever way. On older kernels a table stays until it is removed.
