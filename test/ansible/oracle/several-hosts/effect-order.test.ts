import { expect, test } from 'vitest';
import { orderDifference } from './effect-order.ts';

/** `+a1` is the beginning of task 1 on host a, `-a1` its end, and a number Ansible's marker with that throttle. */
function log(short: string): string {
  const lineOf = ([sign, host, task]: string): string =>
    host === undefined ? `task ${sign}` : `${sign === '+' ? 'begin' : 'end'} ${host} t${task}`;
  return short.split(' ').map(lineOf).join('\n');
}

const twoTasks = '0 +a1 -a1 +b1 -b1 0 +a2 -a2 +b2 -b2';
const threeHosts = '+a1 -a1 +b1 -b1 +c1 -c1';

test.each([
  ['hosts in any order within a task', '+b1 +a1 -a1 -b1 +a2 +b2 -b2 -a2', twoTasks],
  ['one host after the other under throttle: 1', threeHosts, `1 ${threeHosts}`],
  ['two hosts at once under throttle: 2', '+b1 +a1 -a1 +c1 -b1 -c1', `2 ${threeHosts}`],
])('the order of effects allows %s', (_, actual, expected) => {
  expect(orderDifference(log(actual), log(expected))).toBeUndefined();
});

test.each([
  [
    'a host that overtakes',
    '+a1 +b1 -a1 +a2 -b1 -a2 +b2 -b2',
    twoTasks,
    '"begin a t2" comes before "end b t1"',
  ],
  ['batches that overlap', '+a1 +b1 -a1 -b1', '0 +a1 -a1 0 +b1 -b1', '"begin b t1" comes before "end a t1"'],
  ['a missing effect', '+a1 -a1 +b1 -b1 +a2 -a2', twoTasks, '"begin b t2" is missing'],
  ['an extra effect', '+a1 -a1 +a2 -a2', '0 +a1 -a1', '"begin a t2" is extra'],
  ['another order under throttle: 1', '+b1 -b1 +a1 -a1', '1 +a1 -a1 +b1 -b1', 'in spite of throttle: 1'],
  ['three hosts under throttle: 2', '+a1 +b1 +c1 -a1 -b1 -c1', `2 ${threeHosts}`, 'exceeds throttle: 2'],
])('the order of effects notices %s', (_, actual, expected, difference) => {
  expect(orderDifference(log(actual), log(expected))).toContain(difference);
});
