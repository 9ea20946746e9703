import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sh } from '../../../src/core/shell.ts';
import type { HostQuery } from '../../../src/engine/fact.ts';
import { noTraces } from '../../../src/k3s/facts/traces.ts';
import { k3sRunningStep } from '../../../src/k3s/node/start-stop-restart.ts';
import { k3sAbsentStep } from '../../../src/k3s/removal/absent.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { inShell } from '../../kubernetes/api-with.ts';
import { type AnyPlan, actionsIn, decided, nodesOf } from '../rules/inventory-of.ts';
import { noConfigFiles, plainInstallation, stopped } from '../rules/seen-of.ts';
import { MovedRoot } from './moved-root.ts';

const host = (await nodesOf())('s1');
const factsWith = (args: string): object => ({
  ...noConfigFiles,
  there: { ...plainInstallation, args: ['server', ...args.split(' ')] },
});

const reset = (args: string, hasOtherKubelet = false): AnyPlan =>
  decided(
    k3sAbsentStep,
    { ...factsWith(args), traces: { ...noTraces, paths: ['/etc/rancher'], hasOtherKubelet } },
    host,
  );

const stopPods = (args: string): AnyPlan =>
  k3sRunningStep.plan(
    { ...factsWith(args), service: stopped } as never,
    { state: 'stopped', pods: true },
    host,
  ) as AnyPlan;

/** A host whose runtime has the container c1, and fails in one subcommand. */
function hostFailing(subcommand = 'none'): MovedRoot {
  const client = `echo "$DOCKER_HOST $*" >> /var/calls; case " $* " in *" ${subcommand} "*) exit 1 ;; *" ps "*|*" pods "*) echo c1 ;; *" inspect "*) cat /var/inspect ;; esac`;
  return new MovedRoot({
    '/bin/docker': client,
    '/usr/local/bin/k3s': client,
    '/bin/rc-service': 'echo "$*" >> /var/calls',
    '/var/calls': '',
    // Docker has the kubelet's annotations as labels with a prefix.
    '/var/inspect': JSON.stringify({
      'annotation.io.kubernetes.container.preStopHandler': '{"exec":{"command":["pg_ctl","stop"]}}',
      'annotation.io.kubernetes.pod.terminationGracePeriod': '95',
    }),
  });
}

function runFirst(plan: AnyPlan, root: MovedRoot): Answer {
  const [action] = plan.verdict === 'change' ? plan.actions : [];
  return root.run(action?.kind === 'run' ? action.script : sh`false`);
}

test.each([
  ['--docker', reset, /^k3s stop.*ps -q --filter label=io.kubernetes.pod.uid.*kill c1.*rm -f c1\n$/s],
  ['--docker --container-runtime-endpoint /d.sock', stopPods, /unix:\/\/\/d.sock kill c1\n$/],
  ['--container-runtime-endpoint unix:///c.sock', stopPods, /c.sock stop c1.*rmp --force c1/s],
])('with %s only in the unit, the containers end', (args, planOf, calls) => {
  const root = hostFailing();
  expect(runFirst(planOf(args), root).code).toBe(0);
  expect(readFileSync(root.path('/var/calls'), 'utf8')).toMatch(calls);
});

test.each([
  ['--docker', /exec c1 pg_ctl stop\n.* stop -t 9\d c1\n[\s\S]* kill c1/],
  ['--container-runtime-endpoint /c.sock', /exec c1 pg_ctl stop\n.* stop --timeout 9\d c1\n[\s\S]* rmp /],
])('with %s a container gets its preStop hook and its grace period first', (args, calls) => {
  const root = hostFailing();
  expect(runFirst(stopPods(args), root).code).toBe(0);
  expect(readFileSync(root.path('/var/calls'), 'utf8')).toMatch(calls);
});

test('a container that does not end stops a reset before any file is deleted', () => {
  expect(runFirst(reset('--docker'), hostFailing('kill'))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/c1 still runs.*xargs -r docker/),
  });
});

test('a runtime that is down is named with the command, and prevents no reset', () => {
  const [plan, root] = [reset('--docker'), hostFailing('ps')];
  expect(runFirst(plan, root).code).toBe(0);
  const check = plan.verdict === 'change' ? plan.impact?.at(-1) : undefined;
  const query = check?.queries.isReachable as HostQuery<boolean>;
  expect(check?.assess({ isReachable: root.ask(inShell(query.fact)) }).warnings).toMatchObject([
    { code: 'RUNTIME_UNREACHABLE', fix: expect.stringContaining('xargs -r docker') },
  ]);
});

test('Docker is left alone if k3s does not use it, or another Kubernetes may', () => {
  for (const plan of [reset('--docker=false'), reset('--docker', true)])
    expect(actionsIn(plan).join()).not.toContain('Docker');
});
