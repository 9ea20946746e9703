// @module-tag variant: further cases of test/ansible/oracle/oracle.e2e.test.ts
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startNodesWithPython } from '../../../bench/nodes-with-python.ts';
import { type FakeFleet, type FakeNode, startNodes } from '../../fleet/nodes.ts';
import { playsAlong } from '../ask-ansible.ts';
import { type EndState, endState, endStateDifferences } from './end-state.ts';
import { fetchPackages, type PlayOutcome, playWithAnsible, playWithFleet } from './harden.ts';

let nodes: FakeFleet;

beforeAll(async () => {
  nodes = playsAlong ? await startNodesWithPython(2) : await startNodes({ servers: 1 });
  await fetchPackages(nodes);
});

afterAll(async () => {
  await nodes?.stop();
});

function expectDone(outcome: PlayOutcome): void {
  expect(outcome.code, outcome.printed).toBe(0);
  expect(outcome.failed, outcome.printed).toBe(0);
}

async function hardened(play: typeof playWithFleet, node: FakeNode): Promise<EndState> {
  const outcome = await play(nodes.inventoryPath, node.name);
  expectDone(outcome);
  expect(outcome.changed).toBeGreaterThan(40);
  return await endState(nodes, node);
}

test("a playbook of 77 steps hardens a Debian host, the second run changes nothing, and the end state is Ansible's", async () => {
  const [node, other] = nodes.nodes as [FakeNode, FakeNode?];
  const [ours, theirs] = await Promise.all([
    hardened(playWithFleet, node),
    other === undefined ? undefined : hardened(playWithAnsible, other),
  ]);
  const again = await playWithFleet(nodes.inventoryPath, node.name);
  expectDone(again);
  expect(again.changes).toEqual([]);
  expect(await endState(nodes, node)).toEqual(ours);
  for (const line of [
    'path /etc/sudoers.d/admins f 440 root:root ',
    'path /etc/app/secret f 400 app:app ',
    'path /srv/scratch d 1777 root:root ',
    'unit app-tick.timer active enabled',
    'unit cron active enabled',
    'sshd maxauthtries 4',
    'sshd x11forwarding no',
    'group admins:x:2001:alice,bert',
  ]) {
    expect(ours).toContain(line);
  }
  if (theirs === undefined) return;
  expect(ours.length).toBeGreaterThan(1000);
  expect(endStateDifferences(ours, theirs)).toEqual({ onlyLeft: [], onlyRight: [] });
});
