/**
 * The command line, which kills itself with SIGKILL at one point in the move or restore of volumes: FLEET_TEST_DIES_AT counts them from 0. There is a
 * point before and after each action of the steps, and after each round of requests within a wait. It names the point on stderr.
 */
import { writeSync } from 'node:fs';
import { runCli } from '../../src/cli/run-cli.ts';
import { sh } from '../../src/core/shell.ts';
import { type Action, waitUntil } from '../../src/engine/action.ts';
import { describeAction } from '../../src/engine/actions/action-text.ts';
import type { AnyStep } from '../../src/engine/step.ts';
import { k3sVolumesBoundStep } from '../../src/k3s/volumes/bound-step.ts';
import { k3sVolumesCopiedStep } from '../../src/k3s/volumes/move-step.ts';
import { k3sVolumeMoveStep } from '../../src/k3s/volumes/open-move-step.ts';
import { k3sVolumesRefilledStep } from '../../src/k3s/volumes/refill-step.ts';

let left = Number(process.env.FLEET_TEST_DIES_AT);

function pass(point: string): true {
  if (left-- > 0) return true;
  writeSync(2, `dies ${point}\n`);
  return process.kill(process.pid, 'SIGKILL');
}

function pointAction(point: string): Action {
  const fact = { key: 'test:nothing', sh: sh`:`, parse: () => undefined };
  return waitUntil({ what: point, fact, holds: () => pass(point), deadlineMs: 10_000 });
}

function withPoints(action: Action): readonly Action[] {
  const after = pointAction(`after: ${describeAction(action)}`);
  if (action.kind !== 'wait') return [action, after];
  const written: typeof action.written = (results) => {
    if (results.some(({ failure }) => failure === undefined))
      pass(`after ${results.map(({ write }) => `${write.method} ${write.path}`).join(', ')}`);
    action.written?.(results);
  };
  return [{ ...action, written }, after];
}

for (const step of [
  k3sVolumesCopiedStep,
  k3sVolumeMoveStep,
  k3sVolumesBoundStep,
  k3sVolumesRefilledStep,
] as AnyStep[]) {
  const { plan } = step;
  step.plan = (...given) => {
    const planned = plan(...given);
    if (planned.verdict !== 'change') return planned;
    return {
      ...planned,
      actions: [pointAction(`before: ${planned.does}`), ...planned.actions.flatMap(withPoints)],
    };
  };
}

await runCli(process.argv.slice(2));
