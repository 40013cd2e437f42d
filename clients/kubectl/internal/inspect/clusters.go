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
	for _, share := range lock.Status.Clusters {
		rows = append(rows, []string{clusterName(lock, share.Name), strconv.Itoa(share.Candidates), rules.ClusterRole(lock, share)})
	}
	return rows
}

// clusterName marks the cluster to which the person is connected.
func clusterName(lock cluster.Lock, name string) string {
	if name != "" && name == lock.Status.Cluster {
		return name + " (this one)"
	}
	return name
}

// holdersCluster is "" unless a pod holds a shared lock.
func holdersCluster(lock cluster.Lock) string {
	if holders := lock.Holders(); len(holders) > 0 {
		return clusterName(lock, holders[0].Cluster)
	}
	return ""
}

// inCluster ends a sentence about the holder.
func inCluster(lock cluster.Lock) string {
	if name := holdersCluster(lock); name != "" {
		return " in cluster " + name
	}
	return ""
}
