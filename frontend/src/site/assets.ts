// The files of a site, which lie beside its scripts.

export const assetAddress = (name: string) => new URL(name, import.meta.url).href;

export async function fetchAsset(name: string) {
  const response = await fetch(assetAddress(name));
  if (!response.ok) throw new Error(`${name}: HTTP status ${response.status}`);
  return response;
}
