import { micromark } from 'micromark';
import { gfm, gfmHtml } from 'micromark-extension-gfm';
import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import type { StampedEvent } from '../../src/engine/event.ts';
import { asHtml, asText, fenced, table } from '../../src/ui/markdown.ts';
import { planComment } from '../../src/ui/plan-comment.ts';
import { withVariants } from '../fleet/variants.ts';
import { changeOf, numbered, plannedUpgrade } from './planned-rollout.ts';
import { recordedPlan, stamp } from './recorded-run.ts';

/** As GitHub draws it, but for mentions and references. */
function drawn(markdown: string): string {
  return micromark(markdown, { allowDangerousHtml: true, extensions: [gfm()], htmlExtensions: [gfmHtml()] });
}

/** The text in HTML, in which servers look for mentions. */
function textIn(html: string): string {
  return html
    .replace(/<[^>]*>/g, '')
    .replace(/&#(\d+);/g, (_, code: string) => String.fromCharCode(Number(code)))
    .replace(/&(lt|gt|quot|amp);/g, (_, name: string) => ({ lt: '<', gt: '>', quot: '"' })[name] ?? '&');
}

/** What a reader sees of it. */
function readable(html: string): string {
  return textIn(html).replaceAll('\u200b', '');
}

const evil = [
  'a|b',
  '`code` ``',
  '<img src=x onerror=alert(1)>',
  '</details><script>',
  '<!-- fleet plan -->',
  '@everyone look',
  'fixes #123 and GH-12, !4, ops/infra#7',
  '[x](http://127.0.0.1) ![](http://127.0.0.1/y)',
  'http://127.0.0.1/a www.example.test me@example.test',
  '*bold* _it_ ~~no~~ **x**',
  '- [ ] task',
  '1. one',
  '# title',
  '> quote',
  '&lt;b&gt; &amp; \\',
  ':smile: $x^2$',
  '+ plus',
];

describe('text in Markdown', () => {
  test.each(evil)('stays text: %s', (text) => {
    for (const html of [drawn(`- ${asText(text)}`), drawn(`x\n\n${asText(text)}`)]) {
      expect(readable(html).trim().replace(/^x\n/, '')).toBe(text);
      expect(html.replace(/<\/?(?:ul|li|p)>/g, '')).not.toMatch(/<[a-z!/]/i);
    }
  });

  test.each(evil)('stays text in a table and in a title: %s', (text) => {
    const cells = drawn(table(['a', 'b'], [[asText(text), 'x']])).match(/<td>.*?<\/td>/g) ?? [];
    expect(cells.map(readable)).toEqual([text, 'x']);
    expect(readable(drawn(`<details><summary>${asHtml(text)}</summary>\n\n</details>`)).trim()).toBe(text);
  });

  test.each(evil)('mentions and links nobody: %s', (text) => {
    for (const markdown of [asText(text), asHtml(text)]) {
      expect(textIn(drawn(`<b>\n\n${markdown}`))).not.toMatch(/[@#!]\w|GH-\d|:\/\/|www\./);
    }
  });

  test('stays in its fence', () => {
    const text = 'a\n```\n<b>\n````\n# no';
    expect(readable(drawn(fenced(text))).trim()).toBe(text);
    expect(drawn(fenced(text))).not.toMatch(/<(?:b|h1)>/);
  });
});

describe('a comment', () => {
  test('begins with its mark, then the dangers, what happens, the hosts and the folded differences', () => {
    const text = planComment([{ name: 'lab', events: plannedUpgrade(200) }]);
    const parts = [
      '<!-- fleet plan -->\n',
      '### fleet plan of lab: 406 to change on 203 hosts, 0 unchanged, ⚠️ 1 danger',
      '- ⚠️ Drain server-\\[1:3\\], agent-\\[1:200\\]',
      '- Upgrade k3s v1.35.6+k3s1 → v1.36.3+k3s1 on',
      '| server-\\[1:3\\], agent-\\[1:200\\] | 2 | 0 | 0 |',
      '<details><summary>Every change</summary>',
    ];
    const places = parts.map((part) => text.indexOf(part));
    expect(places[0]).toBe(0);
    expect(places).toEqual(places.toSorted((a, b) => a - b));
    expect(places).not.toContain(-1);
  });

  test('colours the lines of a difference', () => {
    expect(planComment([{ name: 'lab', events: recordedPlan }])).toMatch(/^- +b: 2$/m);
  });

  test('has a mark of its own with a label', () => {
    expect(planComment([], { label: 'production' })).toMatch(/^<!-- fleet plan production -->\n/);
  });

  test('says why there is no plan', () => {
    const fault = {
      code: 'INVENTORY_NOT_FOUND' as ErrorCode,
      message: 'there is no inventory x',
      fix: 'Correct the path.',
    };
    const text = readable(drawn(planComment([], { errors: [fault] })));
    expect(text).toContain('fleet plan: failed');
    expect(text).toContain('INVENTORY_NOT_FOUND there is no inventory x');
    expect(text).toContain('Correct the path.');
  });

  test('over several clusters has a row for each that changes, and names the others', () => {
    const events = plannedUpgrade(2);
    const fault = { code: 'UNREACHABLE' as ErrorCode, message: 'no answer' };
    const text = planComment([
      { name: 'north', events },
      { name: 'south', events: [] },
      { name: 'west', events: [], fault },
    ]);
    expect(text).toContain('1 of 3 clusters to change, 1 failed');
    expect(text).toContain('| north | 10 to change on 5 hosts, 0 unchanged |');
    expect(text).toContain('| west | failed |');
    expect(text).toContain('Nothing to change: south.');
    expect(text).toContain('<summary>north</summary>');
  });
});

describe('the length of a comment', () => {
  const large = (host: string, letter: string): readonly StampedEvent[] =>
    stamp(
      numbered('Task', 40).map((task) =>
        changeOf(host, task, {
          diff: [{ subject: `/etc/${task}`, before: undefined, after: `${letter.repeat(70)}\n`.repeat(100) }],
          dangers: [{ kind: 'removes', what: `remove /srv/${task}` }],
        }),
      ),
    );

  for (const [letters, options] of withVariants(['😀'], ['x', '`']))
    test.each(letters)('is within what servers allow, with %s', options, (letter) => {
      const one = planComment([{ name: 'lab', events: large('a', letter) }]);
      const many = planComment(numbered(letter, 60).map((name) => ({ name, events: large('a', letter) })));
      for (const text of [one, many]) {
        expect(Buffer.byteLength(text)).toBeLessThanOrEqual(65_536);
        expect(text).toMatch(/\n\n\*\*Left out to fit the comment size limit:\*\* .*\.$/);
        expect(text.split('<details>').length).toBe(text.split('</details>').length);
      }
      for (const task of numbered('Task', 40)) expect(one).toContain(`- ⚠️ Remove /srv/${task} on a`);
      expect(one).toMatch(/Left out.*Task-40|Left out.* more\.$/);
    });
});
