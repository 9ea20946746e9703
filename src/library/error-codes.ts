import { declareError } from '../core/declare-error.ts';
import { listed } from '../core/words.ts';

export const aborted = declareError('ABORTED', {
  explanation:
    'The `signal` of a library call was aborted. The running actions have finished, and no other one was started.',
  message: 'the operation was aborted',
  fix: 'Call it again to resume: it continues where it stopped.',
});

export const planNotConfirmed = declareError('NOT_CONFIRMED', {
  explanation: 'The `confirm` callback of a library call returned something other than `true`.',
  message: 'the plan was not confirmed, and nothing was changed',
  fix: 'Return true from `confirm` to apply it.',
});

/** A function of the library, and the names of its options. */
interface Signature {
  readonly call: string;
  readonly options: readonly string[];
}

const statusSignature: Signature = { call: 'status', options: ['emit', 'signal', 'waitMs'] };

function knownOptions({ options }: Signature): string {
  return `Its options are ${listed(options)}.`;
}

export const optionUnknown = declareError('OPTION_INVALID', {
  explanation:
    'A function of the library was called with an unknown option, without a required one, or with an argument of the wrong type.',
  message: ({ call, name }: Signature & { name: string }) => `${call}(): there is no option "${name}"`,
  fix: knownOptions,
  example: { ...statusSignature, name: 'timeout' },
});

export const optionMissing = optionUnknown.variant({
  message: ({ call, name }: Signature & { name: string }) => `${call}(): the option "${name}" is required`,
  fix: knownOptions,
  example: { call: 'reset', options: ['emit', 'signal', 'confirm', 'clusterName'], name: 'confirm' },
});

export const optionOfWrongType = optionUnknown.variant({
  message: ({ call, name, type }: Signature & { name: string; type: string }) =>
    `${call}(): the option "${name}" must be ${type}`,
  fix: knownOptions,
  example: { ...statusSignature, name: 'waitMs', type: 'a number above 0' },
});

export const clusterNotLoaded = optionUnknown.variant({
  message: ({ call }: { call: string }) => `${call}(): the first argument is not a loaded cluster`,
  fix: 'Pass the result of `await loadCluster(…)`.',
  example: { call: 'plan' },
});

export const optionsNotAnObject = optionUnknown.variant({
  message: ({ call }: Signature) => `${call}(): the options must be an object`,
  fix: knownOptions,
  example: statusSignature,
});

const usePlainData = 'Use only plain objects, arrays, strings, finite numbers, booleans and null.';

function kindOf(value: unknown): string {
  if (value === undefined || typeof value === 'number') return String(value);
  return typeof value === 'object' ? 'an instance of a class' : `a ${typeof value}`;
}

export const valueNotPlainData = declareError('INVENTORY_OBJECT', {
  explanation:
    'An object or option that was passed to the library is too large, is nested too deeply, or contains a value that is not plain data.',
  message: ({ path, value }: { path: string; value: unknown }) => `${path} is ${kindOf(value)}`,
  fix: usePlainData,
  example: { path: 'inventory.k3s_cluster.vars.api_port', value: Number.NaN },
});

export const inventoryNotAnObject = valueNotPlainData.variant({
  message: ({ name }: { name: string }) => `${name} must be a path or a plain object`,
  fix: usePlainData,
  example: { name: 'inventory' },
});

export const valueContainsItself = valueNotPlainData.variant({
  message: ({ path }: { path: string }) => `${path} contains itself`,
  fix: usePlainData,
  example: { path: 'inventory.k3s_cluster.vars.parent' },
});

export const valueUnreadable = valueNotPlainData.variant({
  message: ({ path }: { path: string }) => `${path} cannot be read: its getter or proxy throws an error`,
  fix: usePlainData,
  example: { path: 'inventory.server.vars.token' },
});

interface ExceededLimit {
  readonly name: string;
  readonly limit: number;
  readonly unit: 'values' | 'entries' | 'characters';
}

function tooLarge({ name, limit, unit }: ExceededLimit): string {
  return `${name} is too large: it has more than ${limit.toLocaleString('en')} ${unit}`;
}

export const objectTooLarge = valueNotPlainData.variant({
  message: (details: ExceededLimit & { path: string }) =>
    `${tooLarge(details)}, and exceeds that limit at ${details.path}`,
  fix: 'Pass only the data that the cluster needs. A value counts each time it is referenced, so set shared values once, in the vars of a group.',
  example: { name: 'inventory', path: 'inventory.server.vars.records', limit: 1_000_000, unit: 'values' },
});

export const optionTooLarge = valueNotPlainData.variant({
  message: tooLarge,
  fix: 'Pass a shorter value. To select many hosts, name their group.',
  example: { name: 'hosts', limit: 100_000, unit: 'entries' },
});

export const stringTooLong = valueNotPlainData.variant({
  message: ({ path, limit, isKey }: { path: string; limit: number; isKey: boolean }) =>
    tooLarge({ name: isKey ? `a key of ${path}` : path, limit, unit: 'characters' }),
  fix: ({ isKey }) => (isKey ? 'Use a shorter key.' : 'Pass only the data that the cluster needs.'),
  example: { path: 'inventory.server.vars.notes', limit: 16_000_000, isKey: false },
});

export const objectTooDeep = valueNotPlainData.variant({
  message: ({ path, limit, of }: { path: string; limit: number; of: 'groups' | 'values' }) =>
    `${path} is too deep: it has more than ${limit} levels of nested ${of === 'groups' ? of : 'objects and arrays'}`,
  fix: ({ of }) =>
    of === 'groups' ? 'Flatten the inventory.' : 'Flatten the value, or pass only a part of it.',
  example: { path: 'inventory.server.vars.tree', limit: 50, of: 'values' },
});

export const plainNameInvalid = valueNotPlainData.variant({
  message: ({ path, kind }: { path: string; kind: 'host' | 'group' }) =>
    `${path} is marked as plain text, but its ${kind} name could be read as a range, a port or a pattern`,
  fix: ({ kind }) =>
    `Use only letters, digits, "_", "." and "-", and begin with none of the last two.${kind === 'host' ? ' Set the address in ansible_host, and the port in ansible_port.' : ''}`,
  example: { path: 'inventory.agent.hosts["node[1:9]"]', kind: 'host' },
});

export const plainValueConverted = valueNotPlainData.variant({
  message: 'the result of plain() cannot be converted to a string',
  fix: 'Join the strings first, and pass the result to plain().',
});
