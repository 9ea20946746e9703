import { posix } from 'node:path';
import { lines, sh } from '../../core/shell.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { fileAt, noFile, touchesOfPath } from '../facts/file.ts';
import { attributesBelow } from '../facts/file-tree.ts';
import { identity } from '../facts/identity.ts';
import { argumentsOf, linkTarget } from './arguments.ts';
import { withExtendedAttributes } from './extended-attributes.ts';
import {
  directoryArguments,
  type FileArgs,
  fileArguments,
  force,
  type ObservedFile,
  pathArgument,
} from './file-arguments.ts';
import { attributeArguments, chown, defaultMode, missingAttributes, resolveMode } from './file-attributes.ts';
import { created, planFileChange } from './file-change.ts';
import { planDirectory } from './file-directory.ts';
import { planHardLink, planLink, targetPath } from './file-link.ts';
import { resultDiff, withResult } from './file-result.ts';
import { followedPath, pathIn, stateOf } from './file-state.ts';

const ALTERED = ['file', 'inner', 'source', 'tree', 'followedTree'] as const;

const plainFileStep = defineStep<typeof fileArguments, ObservedFile>({
  name: 'file',
  module: { checkMode: { failsWithoutFile: true } },
  summary: 'Creates or removes a file, directory or link, and sets its attributes.',
  does: ({ path = 'a file', state }) => `${state === 'absent' ? 'remove' : 'update'} ${path}`,
  args: fileArguments,
  examples: [
    `- file:
    path: /etc/rancher/k3s
    state: directory
    mode: '0755'`,
    `- file:
    path: /usr/local/bin/kubectl
    src: k3s
    state: link`,
    `- file: path=/var/tmp/leftover state=absent`,
  ],
  alters: ALTERED,
  mayTouch: ({ path, state, recurse }) =>
    touchesOfPath(path, state === 'absent' || recurse === true ? 'below' : 'alone'),
  look: queriesOf,
  plan: planFile,
});

export const fileStep = withExtendedAttributes(
  plainFileStep,
  ({ path, state, follow = true, recurse = false }) =>
    state === 'absent' ? undefined : { path, follow, recurse },
);

const directoryArgs = argumentsOf(['path'], { path: pathArgument, ...directoryArguments }, missingAttributes);

/** `file` with `state: directory`. */
export const directoryStep = defineStep<typeof directoryArgs, ObservedFile>({
  name: 'directory',
  summary: 'Creates a directory and its missing parents.',
  args: directoryArgs,
  freeForm: 'path',
  examples: [`- directory: path=/var/lib/rancher mode=0755`],
  alters: ALTERED,
  look: (args, host) => fileStep.look({ ...args, state: 'directory' }, host),
  plan: (observed, args, host) => fileStep.plan(observed, { ...args, state: 'directory' }, host),
});

const { owner, group } = attributeArguments;
const linkArgs = argumentsOf(['path', 'src'], {
  path: pathArgument,
  src: linkTarget('The target. A relative path is stored in the link as written.', {
    aliases: ['to', 'target'],
  }),
  owner,
  group,
  force,
});

/** `file` with `state: link` and `follow: false`. The target may be missing. */
export const linkStep = defineStep<typeof linkArgs, ObservedFile>({
  name: 'link',
  summary: 'Creates or updates a symbolic link.',
  args: linkArgs,
  examples: [`- link: path=/usr/local/bin/kubectl src=k3s`],
  alters: ALTERED,
  look: (args, host) => fileStep.look({ ...args, state: 'link' }, host),
  plan(observed, args, host) {
    const replacesNothing = (observed.file.self?.type ?? 'link') === 'link';
    const force = args.force === true || replacesNothing;
    return fileStep.plan(observed, { ...args, state: 'link', follow: false, force }, host);
  },
});

function queriesOf({ path, src, state, recurse, follow = true }: FileArgs): Queries<ObservedFile> {
  return {
    file: ask(fileAt(path)),
    me: ask(identity),
    ...(recurse === true ? { tree: ask(attributesBelow(path, false)) } : {}),
    ...(recurse === true && follow ? { followedTree: ask(attributesBelow(path, true)) } : {}),
    ...(src ? { source: ask(fileAt(targetPath(src, path))) } : {}),
    ...(src && state === 'hard' ? { inner: ask(fileAt(pathIn(path, posix.basename(src)))) } : {}),
  };
}

function planFile(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { path, src, recurse = false } = args;
  const now = stateOf(observed.file.self);
  const state = args.state ?? (now !== 'absent' ? now : recurse ? 'directory' : 'file');
  if (recurse && state !== 'directory') {
    return refuse('recurse works only for directories', 'Set state: directory or remove recurse.');
  }
  if (src && state !== 'link' && state !== 'hard') {
    return refuse('src works only for links', 'Set state: link or state: hard, or remove src.');
  }
  switch (state) {
    case 'absent':
      return planAbsent(observed, path);
    case 'directory':
      return planDirectory(observed, args);
    case 'touch':
      return planTouch(observed, args);
    case 'link':
      return planLink(observed, args);
    case 'hard':
      return planHardLinkAtOrIn(observed, args);
    case 'file':
      return planAttributes(observed, args);
  }
}

function planHardLinkAtOrIn(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { inner } = observed;
  if (inner === undefined || observed.file.followed?.type !== 'directory')
    return planHardLink(observed, args);
  const path = pathIn(args.path, posix.basename(args.src ?? ''));
  const plan = planHardLink({ ...observed, file: inner }, { ...args, path });
  return plan.verdict === 'change' ? { ...plan, after: { inner: plan.after?.file } } : plan;
}

function planAttributes(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { follow = true } = args;
  const path = follow ? followedPath(args.path, observed.file) : args.path;
  const state = stateOf(follow ? observed.file.followed : observed.file.self);
  if (state === 'file' || state === 'hard') {
    return planFileChange(observed, args, { names: { path }, pairs: { state: [state, 'file'] } });
  }
  const refusal =
    state === 'absent'
      ? refuse(
          `${path} does not exist`,
          'Create it with copy, template or state: touch. state: file only changes attributes.',
        )
      : refuse(`${path} is a ${state}, not a file`, `Set state: ${state}, or remove state.`);
  return { ...refusal, details: { path, state } };
}

function planAbsent(observed: ObservedFile, path: string): Plan<ObservedFile> {
  if (/^\/+$/.test(path)) return refuse('this would remove everything on the host', 'Correct path.');
  const { self } = observed.file;
  const result = { path, state: 'absent' };
  if (self === undefined) return unchanged(`${path} does not exist`, result);
  const isTree = self.type === 'directory';
  const plan = change<ObservedFile>(
    `${path} exists (${self.type})`,
    [{ kind: 'remove', path, recursive: isTree ? true : undefined }],
    { after: { file: noFile }, touches: touchesOfPath(path, isTree ? 'below' : 'alone') },
  );
  const diff = resultDiff({ path }, { state: [stateOf(self), 'absent'] });
  return withResult(plan, undefined, () => ({ ...result, diff }));
}

function planTouch(observed: ObservedFile, args: FileArgs): Plan<ObservedFile> {
  const { path } = args;
  const { self, followed, linkTarget } = observed.file;
  const common = { names: { dest: path }, pairs: { state: [stateOf(self), 'touch'] } } as const;
  if (followed !== undefined) return planFileChange(observed, args, common);
  if (self !== undefined) {
    return refuse(`${path} is a broken link to ${linkTarget}`, 'Remove the link, or touch its target.');
  }
  const newStat = created('file', defaultMode(observed.me), observed);
  const script = lines(
    sh`: >> ${path}`,
    ...chown(args, path).map((command) => sh`${command} || { rm -f -- ${path}; exit 1; }`),
    ...(args.mode === undefined
      ? []
      : [sh`chmod ${resolveMode(args.mode, newStat.mode, false, observed.me.umask)} ${path}`]),
  );
  const work = { because: `${path} does not exist`, what: `create ${path}`, script, danger: 'none' } as const;
  return planFileChange(observed, args, {
    ...common,
    work: { ...work, leaves: { self: newStat, followed: newStat }, setsAttributes: true },
  });
}
