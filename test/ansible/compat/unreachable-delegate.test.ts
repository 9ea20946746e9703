import { describe, expect, test } from 'vitest';
import { isIsolated, privateRun } from '../../engine/run-here.ts';
import { playByFleet } from './playbooks/by-fleet.ts';
import { say } from './playbooks/written-tasks.ts';

const inventory = 'a\nb ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1\n';
const delegated = (keywords: string) =>
  `{name: delegated, raw: "true", delegate_to: b, register: r, ${keywords}}`;

async function messagesOf(tasks: string): Promise<readonly string[]> {
  const { events } = await playByFleet(
    { inventory, playbook: `- hosts: a\n  tasks: [${tasks}]\n` },
    await privateRun(),
  );
  return events.flatMap((event) => (event.kind === 'message' ? [event.text] : []));
}

describe.skipIf(!isIsolated)('a task whose delegate is unreachable', () => {
  test('is ignored by ignore_unreachable, and registers that', async () => {
    const tell = say('tell', '{{ r is unreachable }} {{ r is failed }}');
    expect(await messagesOf(`${delegated('ignore_unreachable: true')}, ${tell}`)).toEqual(['True False']);
  });

  test('ends its host in spite of ignore_errors and a rescue', async () => {
    const block = `{block: [${delegated('ignore_errors: true')}], rescue: [${say('rescue', 'rescued')}]}`;
    expect(await messagesOf(`${say('before', 'begun')}, ${block}, ${say('after', 'went on')}`)).toEqual([
      'begun',
    ]);
  });
});
