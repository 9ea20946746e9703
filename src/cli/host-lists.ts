import { splitPattern } from '../ansible/inventory/host-selection.ts';
import { quote } from '../core/shell.ts';
import { commaParts } from '../core/words.ts';
import type { Command } from './command.ts';
import { flagsOf } from './commands.ts';
import { type Flag, flagName, spellingsOf, takesValue } from './flags.ts';

/** One pattern for the hosts of both. A file name may contain the separators of a pattern. */
export function joinedPatterns(...patterns: readonly string[]): string {
  return patterns.flatMap((one) => (one.startsWith('@') ? commaParts(one) : splitPattern(one))).join(',');
}

/** Their values may be secrets, which an error must not repeat. */
const hiddenFlags: readonly string[] = ['extra-vars', 'token', 'queue', 'args'];

const fileOrVersion = /\/|\.(?:ya?ml|json)$|^v1\.\d/;

/**
 * Corrects a command line on which blanks separate hosts: `--gone a b` becomes `--gone a,b`.
 * @param excess how many arguments it has too many
 * @param joinsPatterns whether the arguments after a pattern are hosts too
 * @returns the words as a shell needs them; `undefined` if lists of hosts do not explain the excess
 */
export function withJoinedHosts(
  words: readonly string[],
  command: Command,
  excess: number,
  joinsPatterns: boolean,
): string | undefined {
  const flags = flagsOf(command).filter(takesValue);
  const names = command.name.split(' ');
  const rest = [...words];
  const shown: string[] = [];
  let isInList = false;
  let joined = 0;
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const given = flagIn(word, flags);
    if (given !== undefined) {
      const value = given.value ?? rest.shift() ?? '';
      shown.push(given.spelling, hiddenFlags.includes(flagName(given.flag)) ? '…' : value);
      isInList = given.flag.hosts !== undefined;
    } else if (word.startsWith('-') || word === names[0]) {
      if (word === names[0]) names.shift();
      shown.push(word);
      isInList = false;
    } else if (isInList && !fileOrVersion.test(word) && (joined < excess || joinsPatterns)) {
      shown.push(commaParts(`${shown.pop()},${word}`).join(','));
      joined += 1;
    } else {
      shown.push(word);
      isInList = joinsPatterns;
    }
  }
  return joined < excess ? undefined : shown.map((word) => (word === '…' ? word : quote(word))).join(' ');
}

interface GivenFlag {
  readonly flag: Flag;
  readonly spelling: string;
  /** If it is in the same word: `--limit=a`, `-yla`. */
  readonly value: string | undefined;
}

function flagIn(word: string, flags: readonly Flag[]): GivenFlag | undefined {
  const named = (spelling: string): Flag | undefined =>
    flags.find((one) => spellingsOf(one).includes(spelling));
  if (word.startsWith('--')) {
    const [spelling = '', value] = word.split(/=(.*)/s);
    const flag = named(spelling);
    return flag && { flag, spelling, value };
  }
  for (let at = 1; word.startsWith('-') && at < word.length; at += 1) {
    const flag = named(`-${word[at]}`);
    if (flag !== undefined)
      return { flag, spelling: word.slice(0, at + 1), value: word.slice(at + 1) || undefined };
  }
  return undefined;
}
