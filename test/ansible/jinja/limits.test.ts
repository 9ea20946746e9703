import { expect, test } from 'vitest';
import { renderTemplate } from '../../../src/ansible/jinja/template.ts';

const render = (template: string): unknown => renderTemplate(template, { get: () => undefined });

const repeated = (start: string, step: string): string =>
  `{% set n = namespace(x=${start}, y=${start}) %}{% for _ in range(50) %}{% set n.x = ${step} %}{% set n.y = ${step.replaceAll('n.x', 'n.y')} %}{% endfor %}`;
const doubled = repeated('[1]', '[n.x, n.x]');

test.each<readonly [string, string | RegExp]>([
  ...['n.x', 'n.x | to_json', 'n.x | to_yaml', 'n.x | flatten', 'n.x | string', 'n.x | json_query("@")'].map(
    (expression) => [`${doubled}{{ ${expression} }}`, '100000 copies'] as const,
  ),
  [`${doubled}{{ n.x == n.y }}`, '1000000 items'],
  [`${repeated('{}', '{"a": n.x, "b": n.x}')}{{ n.x | combine(n.y, recursive=true) }}`, '100000 copies'],
  [repeated('3', 'n.x * n.x'), '14000 bits'],
  [repeated('"a" * 1000', 'n.x | b64encode'), '16 MiB'],
  ["{{ ['a' * 16000000] * 100 }}", '64 MiB'],
  ['{{ range(1000) | permutations }}', '100000 combinations'],
  ['{{ range(1000) | combinations(998) }}', '100000 combinations'],
  ['{{ [1] | batch(1000000000, 0) }}', '1000000 items'],
  ['{{ ([range(100000)] * 100) | sum(start=[]) }}', '1000000 items'],
  ["{{ (' ' * 16000000).split(' ') }}", '1000000 items'],
  ["{{ ('a' * 16000000) | regex_findall('a') }}", /1000000 items|takes too long/],
  ["{{ range(400) | join('a' * 1000000) }}", '16 MiB'],
  ['{{ [[1]] | to_nice_json(indent=400000000) }}', '16 MiB'],
  ["{{ '%.400000000d' % 1 }}", '100000 characters'],
  ["{{ '1'.zfill(400000000) }}", '100000 characters'],
  ["{{ range(100000) | map('center', 100000) | length }}", '160 MB'],
  ["{{ [1] | json_query('[*].[@, @] | [] | ' * 40 ~ 'length(@)') }}", 'takes too long'],
  ["{{ [1] | json_query('[@, @] | ' * 40 ~ '@') }}", '100000 copies'],
  ["{{ ('a' * 80 ~ '!') is match('(a|aa)+$') }}", 'takes too long'],
])('%s is refused', (template, reason) => {
  expect(() => render(template)).toThrow(reason);
});

test.each([
  ['{{ range(1000000) | list | length }}', 1_000_000],
  ['{{ [] * 1000000000 }}', []],
  ['{{ range(20) | permutations(21) | length }}', 0],
  ['{{ range(60) | combinations(59) | length }}', 60],
  ["{{ ('a' * 16000000) | trim | length }}", 16_000_000],
  ['{{ range(300) | product(range(300)) | length }}', 90_000],
  [
    "{% set n = namespace(s='') %}{% for i in range(20000) %}{% set n.s = n.s ~ 'a line' %}{% endfor %}{{ n.s | length }}",
    '120000',
  ],
])('%s has room', (template, result) => {
  expect(render(template)).toEqual(result);
});
