// Package plans derives values from a topology.Plan that the coordinator and the workers share.
package plans
