import { nearest } from '../../core/nearest.ts';
import { parseLabel, parseTaint } from './node-marks.ts';

/** Why a text is not a label or a taint. */
export interface MarkProblem {
  /** A clause about a part of the text: `its value contains a space`. */
  readonly reason: string;
  readonly fix: string;
}

const effects = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

interface Syntax {
  readonly forbidden: RegExp;
  readonly allowed: string;
  readonly maxLength: number;
}

/** @see https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#syntax-and-character-set */
const nameSyntax: Syntax = {
  forbidden: /[^A-Za-z0-9_.-]/u,
  allowed: 'the letters A to Z and a to z, digits, "-", "_" and "."',
  maxLength: 63,
};
const prefixSyntax: Syntax = {
  forbidden: /[^a-z0-9.-]/u,
  allowed: 'lower-case letters, digits, "-" and "."',
  maxLength: 253,
};

/** For a text that `parseLabel` refuses. */
export function labelProblem(written: string): MarkProblem {
  const text = written.trim();
  const withEquals = text.replace(/\s*[:\s]\s*/, '=');
  if (!text.includes('='))
    return {
      reason: 'it has no "=" between key and value',
      fix:
        parseLabel(withEquals) === undefined
          ? 'Write key=value, for example disk=ssd.'
          : `Write ${withEquals}.`,
    };
  return pairProblem(text) ?? { reason: 'it is not key=value', fix: 'Write for example disk=ssd.' };
}

/** For a text that `parseTaint` refuses. */
export function taintProblem(written: string): MarkProblem {
  const text = written.trim();
  const colon = text.lastIndexOf(':');
  const [pair, effect] = colon < 0 ? [text, ''] : [text.slice(0, colon), text.slice(colon + 1)];
  const inPair = pairProblem(pair);
  if (inPair !== undefined) return inPair;
  const choices = `${effects.slice(0, -1).join(', ')} or ${effects.at(-1)}`;
  if (effect === '')
    return {
      reason: 'it has no effect',
      fix: `Write for example ${pair}:NoSchedule. The effect is ${choices}.`,
    };
  const near = nearest(effect.trim(), effects) ?? effect.trim();
  return {
    reason: `its effect is not ${choices}`,
    fix:
      parseTaint(`${pair}:${near}`) === undefined
        ? `Write for example ${pair}:NoSchedule.`
        : `Did you mean ${pair}:${near}?`,
  };
}

/** Checks `prefix/key=value`, of which the prefix and the value are optional. */
function pairProblem(text: string): MarkProblem | undefined {
  const equals = text.indexOf('=');
  const [key, value] = equals < 0 ? [text, ''] : [text.slice(0, equals), text.slice(equals + 1)];
  const slash = key.indexOf('/');
  return (
    (slash < 0 ? undefined : partProblem('prefix', key.slice(0, slash), prefixSyntax)) ??
    partProblem('key', key.slice(slash + 1), nameSyntax) ??
    (value === '' ? undefined : partProblem('value', value, nameSyntax))
  );
}

function partProblem(
  part: 'prefix' | 'key' | 'value',
  text: string,
  { forbidden, allowed, maxLength }: Syntax,
): MarkProblem | undefined {
  if (text === '')
    return {
      reason: `its ${part} is empty`,
      fix:
        part === 'prefix'
          ? 'Remove the "/", or put a DNS name before it.'
          : 'Add a key, such as disk in disk=ssd.',
    };
  const character = forbidden.exec(text)?.[0];
  if (character !== undefined)
    return {
      reason: `its ${part} contains ${characterName(character)}, which is not allowed`,
      fix: `Remove it, or replace it: a ${part} may contain only ${allowed}.`,
    };
  if (text.length > maxLength)
    return {
      reason: `its ${part} has ${text.length} characters`,
      fix: `Shorten the ${part} to ${maxLength} characters.`,
    };
  const edge = /^[_.-]|[_.-]$/.exec(text);
  if (edge === null) return undefined;
  return {
    reason: `its ${part} ${edge.index === 0 ? 'begins' : 'ends'} with "${edge[0]}"`,
    fix: `Begin and end the ${part} with a letter or a digit.`,
  };
}

function characterName(character: string): string {
  if (character === ' ') return 'a space (" ")';
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return /^[!-~]$/.test(character) ? JSON.stringify(character) : `${JSON.stringify(character)} (U+${code})`;
}
