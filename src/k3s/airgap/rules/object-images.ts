import { parseDocument, stringify } from 'yaml';
import { asDict, isDict } from '../../../core/dict.ts';
import { orElse } from '../../../core/or-else.ts';
import { isSecretName } from '../../../core/secrets/secret-places.ts';
import { parseManifest } from '../../manifests/rules/manifest-objects.ts';
import { imageText, parseImageName } from '../../registries/rules/image-name.ts';

/** An image that a Kubernetes object names. */
export interface NamedImage {
  /** The full name: `docker.io/library/busybox:1.36`. */
  readonly name: string;
  /** False if the string may not be an image reference, or pods may never need the image. */
  readonly isSure: boolean;
  /** Set if a container has the pull policy `Always` for it. */
  readonly pullsAlways?: 'as-written' | 'by-default';
}

export type KubernetesObject = Readonly<Record<string, unknown>>;

/** Kinds that start no pods, and can be long. */
const withoutImages = ['CustomResourceDefinition', 'Secret'];

/** The objects of a manifest that can name images. Invalid documents are left to the API server. */
export function objectsIn(manifest: string): readonly KubernetesObject[] {
  const mayNameImage = (document: string): boolean =>
    /image|HelmChart|[\w-]\.[a-z]+(:\d+)?\/[^\s]+[:@]/i.test(document) &&
    !withoutImages.includes(/^kind:\s*["']?(\w+)/m.exec(document)?.[1] ?? '');
  return parseManifest(manifest, mayNameImage).objects.map(({ fields }) => fields);
}

/**
 * The images that Kubernetes objects reference: in containers and custom resources, and in the arguments, environment variables and
 * ConfigMaps of operators.
 */
export function imagesOf(objects: readonly KubernetesObject[]): readonly NamedImage[] {
  const found = objects.flatMap((object): readonly NamedImage[] => {
    if (withoutImages.includes(String(object.kind))) return [];
    if (object.kind === 'ConfigMap') return imagesInText(stringify(object.data ?? {}));
    return imagesBelow(object.kind === 'HelmChartConfig' ? valuesIn(object) : object);
  });
  const sure = new Set(found.flatMap(({ name, isSure }) => (isSure ? [name] : [])));
  const pulled = new Map(
    found.flatMap(({ name, pullsAlways }) => (pullsAlways ? [[name, { pullsAlways }]] : [])),
  );
  const names = [...new Set(found.map(({ name }) => name))].sort();
  return names.map((name) => ({ name, isSure: sure.has(name), ...pulled.get(name) }));
}

/** The values in a HelmChart or HelmChartConfig: `valuesContent`, then `values`, which takes precedence. */
export function valuesIn({ spec }: KubernetesObject): readonly KubernetesObject[] {
  const { valuesContent, values } = asDict(spec);
  const written: unknown =
    typeof valuesContent === 'string'
      ? parseDocument(valuesContent, { logLevel: 'error' }).toJS()
      : undefined;
  return [written, values].filter(isDict);
}

/** @param field the key that the value, or its list, has in its parent */
function imagesBelow(value: unknown, field = ''): readonly NamedImage[] {
  if (Array.isArray(value)) return value.flatMap((item) => imagesBelow(item, field));
  if (!isDict(value)) return [];
  const { image, command, args, env } = value;
  const named = isDict(image) ? (image.reference ?? joinImageParts(image)) : image;
  return [
    ...(typeof named === 'string' ? imageNamed(named, true) : []).map((found) => ({
      ...found,
      pullsAlways: pullsAlways(found.name, value, field),
    })),
    ...inArguments([command, args].flat()),
    ...(Array.isArray(env) ? env : []).flatMap((variable) =>
      isDict(variable) ? imageInValue(String(variable.name), variable.value) : [],
    ),
    ...Object.entries(value).flatMap(([key, child]) => imagesBelow(child, key)),
  ];
}

/** The lists of a pod spec whose items have a pull policy. */
const podLists = ['containers', 'initContainers', 'ephemeralContainers', 'volumes'];

/**
 * Only in a pod spec is the default known: an operator may set another one.
 * @see https://kubernetes.io/docs/concepts/containers/images/#imagepullpolicy-defaulting
 */
function pullsAlways(name: string, owner: KubernetesObject, field: string): NamedImage['pullsAlways'] {
  const policy = owner.imagePullPolicy || asDict(owner.image).pullPolicy;
  if (policy) return policy === 'Always' ? 'as-written' : undefined;
  return podLists.includes(field) && parseImageName(name).tag === 'latest' ? 'by-default' : undefined;
}

/** Chart values and some custom resources split an image into registry, repository and tag. Without a tag, the chart version decides. */
function joinImageParts({ registry, repository, tag }: KubernetesObject): string | undefined {
  if (typeof repository !== 'string' || !['string', 'number'].includes(typeof tag)) return undefined;
  return `${typeof registry === 'string' && registry !== '' ? `${registry}/` : ''}${repository}:${String(tag)}`;
}

/** `--engine-image NAME`, `--acme-http01-solver-image=NAME`. */
function inArguments(words: readonly unknown[]): readonly NamedImage[] {
  return words.flatMap((word, index) => {
    const [, flag, value] = /^(-[^=\s]*)=(.*)$/.exec(String(word)) ?? [];
    return flag === undefined
      ? imageInValue(String(words[index - 1] ?? ''), word)
      : imageInValue(flag, value);
  });
}

/** Lines of a ConfigMap, which often holds the YAML of pods. */
function imagesInText(text: string): readonly NamedImage[] {
  return [...text.matchAll(/^[\s"'-]*([\w.-]+)["']?\s*:\s*["']?([^\s"',]+)["']?,?\s*$/gm)].flatMap(
    ([, name = '', value]) => imageInValue(name, value).map((image) => ({ ...image, isSure: false })),
  );
}

/** An image reference with a tag or digest. Unless `name` contains "image", the reference must also have a registry. */
function imageInValue(name: string, value: unknown): readonly NamedImage[] {
  if (typeof value !== 'string' || isSecretName(name)) return [];
  if (!/^[^\s:]+(?::\d+\/[^\s:]+)?(?::[^\s/]+|@sha256:\w+)$/.test(value)) return [];
  if (/image/i.test(name)) return imageNamed(value, value.includes('/'));
  return /^[\w-]+(\.[\w-]+)+(:\d+)?\//.test(value) ? imageNamed(value, false) : [];
}

/** Empty for placeholders such as `auto`, which a service mesh replaces. */
function imageNamed(text: string, isSure: boolean): readonly NamedImage[] {
  if (text === 'auto') return [];
  return orElse(() => [{ name: imageText(parseImageName(text)), isSure }], []);
}
