import { defineStep } from '../../engine/step.ts';
import { argumentsOf, choice, list, path, text } from './arguments.ts';
import { editFile, joinLines, splitLines } from './edited-file.ts';
import { fileTargetQueries } from './file-write.ts';

const args = argumentsOf(['address', 'names'], {
  address: text('The IP address.', { aliases: ['ip'] }),
  names: list(
    'The host names, canonical name first. They are removed from all other addresses of the same family (IPv4 or IPv6).',
    { aliases: ['name', 'hosts'] },
  ),
  state: choice(['present', 'absent'], 'Whether the names map to this address. Default present.'),
  path: path('The file. Default /etc/hosts.'),
});

export const hostsEntryStep = defineStep({
  name: 'hosts_entry',
  summary: 'Maps host names to exactly one address in /etc/hosts.',
  args,
  examples: [`- hosts_entry:\n    address: 10.0.0.10\n    names: [k3s.example.com, k3s]`],
  look: (args) => fileTargetQueries(args.path ?? '/etc/hosts'),
  plan: (observed, args) =>
    editFile(observed, { path: args.path ?? '/etc/hosts' }, true, (text) =>
      withEntry(text, args.address, args.names, args.state !== 'absent'),
    ),
});

/** Adds or removes the names for this address in /etc/hosts. Other lines are unchanged. */
export function withEntry(
  text: string,
  address: string,
  names: readonly string[],
  isPresent: boolean,
): string {
  const { lines, ending } = splitLines(text);
  let exists = false;
  const kept = lines.flatMap((line) => {
    const [entry = '', ...comment] = line.split('#');
    const [lineAddress = '', ...lineNames] = entry.trim().split(/\s+/);
    if (lineAddress === '' || !lineNames.some((name) => names.includes(name))) return [line];
    const sameFamily = lineAddress.includes(':') === address.includes(':');
    if (lineAddress === address && isPresent && names.every((name) => lineNames.includes(name))) {
      exists = true;
      return [line];
    }
    if (!sameFamily || (!isPresent && lineAddress !== address)) return [line];
    const others = lineNames.filter((name) => !names.includes(name));
    if (others.length === 0) return [];
    return [`${lineAddress} ${others.join(' ')}${comment.length === 0 ? '' : ` #${comment.join('#')}`}`];
  });
  if (isPresent && !exists) kept.push(`${address} ${names.join(' ')}`);
  const edited = joinLines(kept, ending);
  return edited === joinLines(lines, ending) ? text : edited;
}
