package main

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The jobs in which k3s runs Helm: their pods, and what the script in their image does (klipper-helm).

const (
	logKey      = "stand-in/log"
	previousKey = "stand-in/previous-log"
)

// helmRuns are the containers that this server plays now, by the uid of their pod.
type helmRuns struct {
	sync.Mutex
	byPod map[string]*helmRun
}

// kill ends Helm wherever it is: its release stays pending.
func (r *helmRuns) kill(pod string) {
	r.Lock()
	defer r.Unlock()
	if run := r.byPod[pod]; run != nil {
		run.mu.Lock()
		run.killed = true
		run.mu.Unlock()
	}
}

// helmRun is one start of a container.
type helmRun struct {
	mu     sync.Mutex
	lines  []string
	killed bool
}

func (r *helmRun) say(format string, a ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, fmt.Sprintf(format, a...))
}

func (r *helmRun) isKilled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.killed
}

func (c *controllers) podsOfJob(job obj) (out []obj) {
	pods, _ := c.api.list(builtin("pods"), nsOf(job))
	return owned(pods, job)
}

// helmBusy tells whether Helm runs for a job.
func (c *controllers) helmBusy(ns, jobName string) bool {
	job, err := c.api.get(builtin("jobs"), ns, jobName)
	if err != nil {
		return false
	}
	c.runs.Lock()
	defer c.runs.Unlock()
	for _, pod := range c.podsOfJob(job) {
		if c.runs.byPod[uidOf(pod)] != nil {
			return true
		}
	}
	return false
}

// helmJobs gives each job a pod, and tells in its status how far that is.
func (c *controllers) helmJobs() {
	jobs, _ := c.api.list(builtin("jobs"), "")
	for _, job := range jobs {
		if strAt(job, "metadata", "labels", chartLabel) == "" || condition(job, "Complete") != nil || at(job, "metadata", "deletionTimestamp") != nil {
			continue
		}
		pods := c.podsOfJob(job)
		if len(pods) == 0 {
			pod := podFrom(job, "Job", nameOf(job)+"-"+randomHex(3)[:5])
			ref := listAt(pod, "metadata", "ownerReferences")[0].(obj)
			ref["apiVersion"] = "batch/v1"
			put(pod, nameOf(job), "metadata", "labels", "job-name")
			c.api.create(builtin("pods"), nsOf(job), normal(pod))
			continue
		}
		status := obj{"active": 1, "startTime": strAt(job, "metadata", "creationTimestamp")}
		if strAt(pods[0], "status", "phase") == "Succeeded" {
			status = obj{"succeeded": 1, "startTime": status["startTime"], "completionTime": now(), "conditions": []any{obj{"type": "Complete", "status": "True"}}}
		}
		c.setStatus(builtin("jobs"), job, normal(status))
	}
}

// helmPod runs the container of a job's pod, and again after a failure, as a kubelet does.
func (c *controllers) helmPod(p, node obj) {
	uid := uidOf(p)
	c.runs.Lock()
	defer c.runs.Unlock()
	// Helm may have ended since the pods were listed.
	p, err := c.api.get(builtin("pods"), nsOf(p), nameOf(p))
	if phase := strAt(p, "status", "phase"); err != nil || phase == "Succeeded" || phase == "Failed" {
		return
	}
	c.pending = true
	if c.runs.byPod[uid] != nil {
		return
	}
	restarts := 0.0
	var last any
	if containers := listAt(p, "status", "containerStatuses"); len(containers) > 0 {
		restarts, _ = numAt(containers[0], "restartCount")
		last = at(containers[0], "lastState")
		ended, err := time.Parse(time.RFC3339, strAt(containers[0], "lastState", "terminated", "finishedAt"))
		if err == nil && time.Since(ended) < helmBackoff*time.Duration(int(1)<<(int(restarts)%6)) {
			return
		}
		// The count rises with the restart, not with the failure.
		if err == nil {
			restarts++
		}
	}
	c.startPod(p, node)
	if last != nil {
		c.restartHelmPod(p, restarts, last)
	}
	run := &helmRun{}
	c.runs.byPod[uid] = run
	go func() {
		code := c.klipperHelm(p, run)
		c.endHelmPod(p, run, code, restarts)
		c.runs.Lock()
		delete(c.runs.byPod, uid)
		c.runs.Unlock()
	}()
}

// restartHelmPod begins an empty log: that of the failure is now the previous one.
func (c *controllers) restartHelmPod(p obj, restarts float64, last any) {
	c.api.modify(builtin("pods"), nsOf(p), nameOf(p), false, func(o obj) bool {
		put(o, strAt(o, "metadata", "annotations", logKey), "metadata", "annotations", previousKey)
		put(o, "", "metadata", "annotations", logKey)
		return true
	})
	c.api.modify(builtin("pods"), nsOf(p), nameOf(p), true, func(o obj) bool {
		for _, container := range listAt(o, "status", "containerStatuses") {
			container.(obj)["restartCount"], container.(obj)["lastState"] = restarts, last
		}
		return true
	})
}

func (c *controllers) endHelmPod(p obj, run *helmRun, code int, restarts float64) {
	log := strings.Join(run.lines, "\n") + "\n"
	ended := obj{"exitCode": code, "reason": "Completed", "finishedAt": now()}
	if code != 0 {
		ended["reason"] = "Error"
	}
	c.api.modify(builtin("pods"), nsOf(p), nameOf(p), false, func(o obj) bool {
		put(o, log, "metadata", "annotations", logKey)
		return true
	})
	c.api.modify(builtin("pods"), nsOf(p), nameOf(p), true, func(o obj) bool {
		container := obj{"name": "helm", "ready": false, "restartCount": restarts, "state": obj{"terminated": ended}}
		if code == 0 {
			put(o, "Succeeded", "status", "phase")
		} else {
			container["lastState"] = container["state"]
			container["state"] = obj{"waiting": obj{"reason": "CrashLoopBackOff", "message": "back-off restarting failed container=helm pod=" + nameOf(o)}}
		}
		put(o, []any{normal(container)}, "status", "containerStatuses")
		setCondition(o, "Ready", "False", "", "")
		return true
	})
}

// klipperHelm does what the script `entry` of klipper-helm does.
func (c *controllers) klipperHelm(pod obj, run *helmRun) int {
	name := strAt(pod, "metadata", "labels", chartLabel)
	chart, err := c.api.get(builtin("helmcharts"), nsOf(pod), name)
	if err != nil {
		return 1
	}
	job, err := c.api.get(builtin("jobs"), nsOf(pod), strAt(pod, "metadata", "labels", "job-name"))
	if err != nil {
		return 1
	}
	helm := &helm{c: c, run: run, chart: chart, name: name, ns: targetOf(chart), hash: labelHash(strAt(job, "spec", "template", "metadata", "annotations", hashKey))}
	last := c.lastRelease(helm.ns, name)
	expected, _ := strconv.Atoi(strAt(job, "metadata", "annotations", expectedKey))
	isOther := func() bool {
		if !knowsRetry() || last.Version == expected {
			return false
		}
		run.say("Current release revision %d does not match expected revision %d", last.Version, expected)
		return true
	}
	if strings.HasPrefix(nameOf(job), "helm-delete-") {
		if last != nil && !isOther() {
			helm.uninstall(last)
		}
		return 0
	}
	if last == nil {
		run.say("++ helm status --namespace %s %s --output json\nError: release: not found\n+ helm install %s", helm.ns, name, name)
		return helm.install()
	}
	if isOther() {
		return 0
	}
	status := last.Info.Status
	if strings.HasPrefix(status, "pending-") || status == "uninstalling" {
		run.say("Previous helm job was interrupted, updating status from %s to failed", status)
		c.setReleaseStatus(last, "failed", last.Info.Description)
		if status == "pending-upgrade" {
			run.say("Retrying upgrade of %s", name)
			return helm.upgrade()
		}
		status = "failed"
	}
	if status == "deployed" {
		run.say("Already installed %s", name)
		run.say("Upgrading %s", name)
		return helm.upgrade()
	}
	policy := strAt(chart, "spec", "failurePolicy")
	if config, err := c.api.get(builtin("helmchartconfigs"), nsOf(chart), name); err == nil && strAt(config, "spec", "failurePolicy") != "" {
		policy = strAt(config, "spec", "failurePolicy")
	}
	switch policy {
	case "reinstall", "":
		helm.uninstall(last)
		run.say("Deleted")
		return helm.install()
	case "retry":
		run.say("Upgrading %s from failed state", name)
		helm.upgrade()
		return 0 // whatever came of it
	}
	run.say("Release status is '%s' and failure policy is '%s'; waiting for operator intervention", status, policy)
	return 1
}
