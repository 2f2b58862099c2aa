/** The services outside this process. Like a payment provider, they must ignore a call whose key they have seen. */
export interface Shop {
  charge(card: string, key: string): Promise<void>;
  ship(item: string, key: string): Promise<void>;
}

/** A stand-in that only prints. Replace it with calls to your own services. */
export const shop: Shop = {
  charge: async (card) => console.log(`charged card ${card}`),
  ship: async (item) => console.log(`shipped ${item}`),
};
