// Package jvm builds and starts Flink's side of a measurement, which is a project of Maven.
package jvm
