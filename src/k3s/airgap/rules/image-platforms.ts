import { listed } from '../../../core/words.ts';
import { parseImageName } from '../../registries/rules/image-name.ts';
import type { K3sArch } from '../../rules/version.ts';
import { type ArchivedImage, anyPlatform } from './image-layout.ts';

/** Whether an image is built for an architecture, or for none in particular, like WebAssembly. */
export function isBuiltFor({ platforms }: ArchivedImage, arch: K3sArch): boolean {
  return platforms.some(
    (platform) => [anyPlatform, `linux/${arch}`].includes(platform) || platform.includes('/wasm'),
  );
}

/** containerd also starts 32-bit images on 64-bit hosts. Source: `platformVector` in containerd/platforms. */
export function runsOn(image: ArchivedImage, arch: K3sArch): boolean {
  const narrow = { amd64: 'linux/386', arm64: 'linux/arm', arm: 'linux/arm' }[arch];
  return isBuiltFor(image, arch) || image.platforms.includes(narrow);
}

/** `arm64`, `arm64 and windows/amd64`. */
export function platformsText(images: readonly ArchivedImage[]): string {
  const platforms = images.flatMap(({ platforms }) => platforms.map((each) => each.replace(/^linux\//, '')));
  return listed([...new Set(platforms)]);
}

/** Whether these are the images of k3s itself: no pod starts without the pause image. */
export function hasPauseImage(images: readonly ArchivedImage[]): boolean {
  return images.some(({ names: [name] }) =>
    name === undefined ? false : /(^|\/)(mirrored-)?pause$/.test(parseImageName(name).repository),
  );
}
