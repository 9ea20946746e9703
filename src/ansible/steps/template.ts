import { basename } from 'node:path';
import { expandPath } from '../../core/local-system.ts';
import { reveal, Secret } from '../../core/secrets/secret.ts';
import { decodeWhole, NotText } from '../../core/user-text.ts';
import { askControl } from '../../engine/fact.ts';
import { defineStep, refuse } from '../../engine/step.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import { controlFile } from '../facts/control-file.ts';
import { touchesOfPath } from '../facts/file.ts';
import { templateVariables } from '../inventory/template-files.ts';
import { ENCODING_NAMES, encodeText } from '../jinja/encodings.ts';
import { TemplateError } from '../jinja/error.ts';
import { TemplateFile } from '../jinja/template-file.ts';
import { withRepeatability } from '../jinja/unrepeatable.ts';
import { argumentsOf, flag, path, text } from './arguments.ts';
import { copiedTarget, copyQueries, planCopiedFile } from './copied-file.ts';
import { extendedArguments, withExtendedAttributes } from './extended-attributes.ts';
import { attributeArguments } from './file-attributes.ts';
import { isPrivateMode, writeArguments } from './file-write.ts';
import { decryptedVault, missingSource } from './local-source.ts';

const args = argumentsOf(
  ['src', 'dest'],
  {
    src: text('A Jinja template on the control node, looked up next to the playbook and in templates/.'),
    dest: path('The path of the rendered file. In a directory, the file gets the name of src.'),
    ...attributeArguments,
    ...extendedArguments,
    ...writeArguments,
    trim_blocks: flag('Removes the newline after {% … %}. Default true.'),
    lstrip_blocks: flag('Removes spaces before {% … %} at the start of a line. Default false.'),
    output_encoding: text(`The encoding of the written file: ${ENCODING_NAMES}. Default utf-8.`),
    newline_sequence: text('The line ending: "\\n" (the default), "\\r\\n" or "\\r".'),
  },
  {
    names: ['variable_start_string'],
    text: 'Not supported: `variable_start_string` and the other delimiters; `{% raw %}` keeps braces as they are.',
  },
);

/** The template is rendered on the control node. */
const plainTemplateStep = defineStep({
  name: 'template',
  module: { args: { templateFiles: 'src', searchedIn: 'templates' } },
  summary: 'Renders a Jinja template to a file on the host.',
  args,
  examples: [
    `- template:
    src: chrony.conf.j2
    dest: /etc/chrony/chrony.conf
    mode: '0644'
  notify: restart chrony`,
  ],
  mayTouch: ({ dest }) => touchesOfPath(dest),
  look: (args, host) => ({
    ...copyQueries(args.dest, basename(expandPath(args.src)), isPrivateMode(args.mode)),
    source: askControl(controlFile(expandPath(args.src), host.searchPath, 'templates')),
  }),
  plan(observed, args, host) {
    const { source } = observed;
    if (source.kind === 'missing') return missingSource(args.src, source);
    if (source.kind === 'directory')
      return refuse(`${source.path} is a directory`, 'Set src to a template file.');
    if (source.bytes === undefined)
      return refuse(`${source.path} is larger than 1 MiB`, 'Use copy for large files.');
    const opened = decryptedVault(source, host);
    const written = opened?.reveal() ?? readableText(source.bytes);
    if (written instanceof NotText) return refuse(`${source.path} is ${written.message}`, written.fix);
    const ending = (args.newline_sequence ?? '\n').replaceAll('\\r', '\r').replaceAll('\\n', '\n');
    if (!['\n', '\r', '\r\n'].includes(ending))
      return refuse(`newline_sequence is ${JSON.stringify(ending)}`, 'Write "\\n", "\\r\\n" or "\\r".');
    const file = new TemplateFile(source.path, written, host.searchPath, {
      trimBlocks: args.trim_blocks ?? true,
      lstripBlocks: args.lstrip_blocks ?? false,
    });
    const scope = host.vars.with(asData(templateVariables(args.src, source.path, args.dest, host.vars)));
    const { result: rendered, isRepeatable } = withRepeatability(
      () => scope.template(file, { file: source.path }) as string | Secret,
    );
    const text = opened === undefined ? rendered : new Secret(reveal(rendered));
    const content = encoded(withEnding(text, ending), args.output_encoding || 'utf-8');
    if (content instanceof TemplateError)
      return refuse(`${source.path}: ${content.message}`, 'Correct output_encoding.');
    const plan = planCopiedFile(observed, args, {
      name: basename(expandPath(args.src)),
      content,
      mode: source.mode,
    });
    // A file with the time or a random value would differ again when the result is checked.
    const canBeChecked = isRepeatable && !written.includes('template_run_date');
    return plan.verdict === 'change' && !canBeChecked ? { ...plan, imperative: true } : plan;
  },
});

export const templateStep = withExtendedAttributes(plainTemplateStep, (args) =>
  copiedTarget(args, expandPath(args.src)),
);

function withEnding(text: string | Secret, ending: string): string | Secret {
  if (ending === '\n') return text;
  const changed = reveal(text).replace(/\r?\n/g, ending);
  return text instanceof Secret ? new Secret(changed, { parts: text.parts }) : changed;
}

/** Returns the string unchanged if the encoding yields the same bytes as UTF-8, so that a diff can show it. */
function encoded(text: string | Secret, encoding: string): string | Secret | Uint8Array | TemplateError {
  try {
    const bytes = encodeText(reveal(text), encoding);
    if (bytes.equals(Buffer.from(reveal(text)))) return text;
    return text instanceof Secret
      ? new TemplateError('failed', 'a file with a secret can be written only in UTF-8')
      : bytes;
  } catch (error) {
    if (error instanceof TemplateError) return error;
    throw error;
  }
}

function readableText(bytes: Buffer): string | NotText {
  try {
    return decodeWhole(bytes);
  } catch (error) {
    if (error instanceof NotText) return error;
    throw error;
  }
}
