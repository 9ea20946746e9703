import { sha256Of } from '../../../ansible/facts/file.ts';
import { usageError } from '../../../core/errors.ts';
import { imageNameInvalid } from '../../rules/error-codes.ts';

/** The full name of a container image. */
export interface ImageName {
  /** The registry, with its port: `docker.io`, `registry.example.org:5000`. */
  readonly registry: string;
  /** `library/busybox`. */
  readonly repository: string;
  readonly tag: string | undefined;
  /** `sha256:…`. It takes precedence over the tag. */
  readonly digest: string | undefined;
}

/** The default registry, and the namespace of its official images. */
const defaultRegistry = 'docker.io';
const officialNamespace = 'library/';

const form =
  /^(?<path>[a-z0-9]+(?:[._-]+[a-z0-9]+)*(?:\/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*)(?::(?<tag>\w[\w.-]{0,127}))?(?:@(?<digest>sha256:[0-9a-f]{64}))?$/;

/**
 * Reads an image name like containerd and docker: `busybox` means `docker.io/library/busybox:latest`.
 * @throws FleetError IMAGE_NAME
 * @see https://github.com/distribution/reference
 */
export function parseImageName(text: string): ImageName {
  const slash = text.indexOf('/');
  const first = slash < 0 ? '' : text.slice(0, slash);
  const isRegistry = first === 'localhost' || /[.:]/.test(first) || first.toLowerCase() !== first;
  const registry = isRegistry ? first : defaultRegistry;
  const match = form.exec(isRegistry ? text.slice(slash + 1) : text)?.groups;
  if (match?.path === undefined || !/^[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?(?::\d+)?$/.test(registry)) {
    throw usageError(imageNameInvalid({ image: text }));
  }
  const isOfficial = registry === defaultRegistry && !match.path.includes('/');
  return {
    registry,
    repository: isOfficial ? `${officialNamespace}${match.path}` : match.path,
    tag: match.tag ?? (match.digest === undefined ? 'latest' : undefined),
    digest: match.digest,
  };
}

/** The full name of the image. */
export function imageText({ registry, repository, tag, digest }: ImageName): string {
  return `${registry}/${repository}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`;
}

/** The name limit of portable tar archives, minus the file extension. */
const maxFileNameLength = 88;

/** A unique file name, also valid on FAT: `docker.io+library+busybox@1.36`. */
export function imageFileName(image: ImageName): string {
  const { registry, repository, tag, digest } = image;
  const path = `${registry.replace(':', '=')}/${repository}`.replaceAll('/', '+');
  const whole = `${path}@${digest === undefined ? tag : digest.slice('sha256:'.length)}`;
  if (whole.length <= maxFileNameLength) return whole;
  const sum = sha256Of(imageText(image)).slice(0, 32);
  return `${sum}+${whole.slice(sum.length + 1 - maxFileNameLength)}`;
}

/** Reads a list of images with one per line and `#` comments. */
export function imagesInList(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.replace(/(^|\s)#.*$/, '').trim())
    .filter((line) => line !== '');
}
