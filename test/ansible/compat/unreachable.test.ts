import { describe, expect, test } from 'vitest';
import { isIsolated, privateRun } from '../../engine/run-here.ts';
import { playByFleet } from './playbooks/by-fleet.ts';
import { notify, say } from './playbooks/written-tasks.ts';

const inventory = 'a\nb ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=1\n';
const delegated = (keywords: string) =>
  `{name: delegated, raw: "true", delegate_to: b, register: r, ${keywords}}`;

async function messagesOf(tasks: string, keywords = ''): Promise<readonly string[]> {
  const { events } = await playByFleet(
    { inventory, playbook: `- hosts: a\n  tasks: [${tasks}]\n${keywords}` },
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

  const always = `always: [${say('always', 'tidied')}]`;
  test.each([
    ['in the block', `{block: [${delegated('')}], ${always}}`],
    ['in an inner block', `{block: [{block: [${delegated('')}], ${always}}], ${always}}`],
    ['in the rescue', `{block: [fail: {}], rescue: [${delegated('')}], ${always}}`],
  ])('%s is followed by no always', async (_place, block) => {
    expect(await messagesOf(`${say('before', 'begun')}, ${block}`)).toEqual(['begun']);
  });

  test.each([
    ['ends its host', 'true', []],
    ['is rescued if one of them fails', 'false', ['rescue', 'always', 'after']],
  ])('in a loop lets the other items run, and then %s', async (_result, command, later) => {
    const loop = `{raw: "${command}", delegate_to: "{{ item }}", loop: [b, a, localhost]}`;
    const block = `{block: [${loop}], rescue: [${say('rescue')}], ${always}}`;
    const playbook = `- hosts: a\n  tasks: [${block}, ${say('after')}]\n`;
    const { events } = await playByFleet({ inventory, playbook }, await privateRun());
    const finished = events.flatMap((event) =>
      event.kind === 'task-finished' ? [event.item ?? event.task] : [],
    );
    expect(finished).toEqual(['b', 'a', 'localhost', ...later]);
  });

  test('is followed by no forced handler', async () => {
    const forced = `  force_handlers: true\n  handlers: [${say('h', 'handled')}]\n`;
    expect(await messagesOf(`${notify('h')}, ${delegated('')}`, forced)).toEqual(['']);
  });
});

test.skipIf(!isIsolated)('a host that a rescue cannot reach runs no always and no outer rescue', async () => {
  const inner = `{block: [fail: {}], rescue: [{raw: "true", ignore_unreachable: false}], always: [${say('always')}]}`;
  const playbook = `- hosts: b
  ignore_unreachable: true
  tasks: [${say('before', 'begun')}, {block: [${inner}], rescue: [${say('outer')}]}]
`;
  const { outcome, events } = await playByFleet({ inventory, playbook }, await privateRun());
  expect(outcome.failed).toEqual(['b']);
  expect(events.flatMap((event) => (event.kind === 'message' ? [event.text] : []))).toEqual(['begun']);
});
