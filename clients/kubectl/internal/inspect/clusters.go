package inspect

import (
	"io"
	"strconv"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/text"
)

func printClusters(out io.Writer, lock cluster.Lock) {
	if len(lock.Status.Clusters) == 0 {
		text.PrintLinef(out, "  This is cluster %s. The others are unknown, because too few Redis nodes answer.", lock.Status.Cluster)
	} else {
		text.PrintTable(out, "  ", clusterRows(lock))
	}
}

func clusterRows(lock cluster.Lock) [][]string {
	rows := [][]string{{"CLUSTER", "CANDIDATES", "STATE"}}
	for _, member := range lock.Status.Clusters {
		rows = append(rows, []string{clusterLabel(lock, member.Name), strconv.Itoa(member.Candidates), rules.DescribeRoleOfCluster(lock, member)})
	}
	return rows
}

// clusterLabel returns a cluster's name, followed by "(this one)" if the user is connected to it.
func clusterLabel(lock cluster.Lock, name string) string {
	if name != "" && name == lock.Status.Cluster {
		return name + " (this one)"
	}
	return name
}

// formatClusterOfHolder returns the label of the holder's cluster, or "" unless a pod holds a multi-cluster lock.
func formatClusterOfHolder(lock cluster.Lock) string {
	if holders := lock.Holders(); len(holders) > 0 {
		return clusterLabel(lock, holders[0].Cluster)
	}
	return ""
}

// formatInClusterSuffix returns " in cluster NAME" for the end of a sentence about the holder, or "".
func formatInClusterSuffix(lock cluster.Lock) string {
	if name := formatClusterOfHolder(lock); name != "" {
		return " in cluster " + name
	}
	return ""
}
