import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { fetchedFile } from '../facts/fetched-file.ts';
import { isOutOfReach } from '../facts/file-details.ts';
import { argumentsOf, path } from './arguments.ts';

const args = argumentsOf(['src'], {
  src: path('A file of at most 10 MiB.', { aliases: ['path'] }),
});

export const slurpStep = defineStep({
  name: 'slurp',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Reads a file of the host into a variable, in base64. Changes nothing.',
  args,
  examples: [
    `- slurp: src=/etc/machine-id\n  register: id\n- debug: msg="{{ id.content | b64decode | trim }}"`,
  ],
  alters: [],
  readsOnly: true,
  look: (args) => ({ source: ask(fetchedFile(args.src)), isOutOfReach: ask(isOutOfReach(args.src)) }),
  plan({ source, isOutOfReach }, args) {
    if (source.kind === 'unreadable' || isOutOfReach)
      return refuse(
        `file is not readable: ${args.src}`,
        'Use become, or change the mode of the file or its directory.',
      );
    if (source.kind === 'missing')
      return refuse(`file not found: ${args.src} does not exist on the host`, 'Correct src.');
    if (source.kind === 'not-a-file') return refuse(`${args.src} is not a regular file`, 'Correct src.');
    if (source.kind === 'too-large')
      return refuse(
        `${args.src} is larger than 10 MiB, the limit for a variable`,
        'Copy it to the control node with fetch, or read a part of it with command.',
      );
    return unchanged(`${args.src} was read`, {
      source: args.src,
      encoding: 'base64',
      content: Buffer.from(source.bytes).toString('base64'),
    });
  },
});
