export const pastimes = ["hiking", "camping", "running", "winter"] as const;
export type Pastime = (typeof pastimes)[number];

/** A type of product, with the material from which its products are generated. */
export interface Kind {
  name: string;
  picture: string;
  department: "Clothing" | "Footwear" | "Packs" | "Camping";
  category: string;
  prices: [min: number, max: number];
  /** Shoppers with one of these pastimes look at such products. */
  pastimes: Pastime[];
  /** A description consists of one summary and two details. */
  summaries: string[];
  details: string[];
}

export const kinds: Kind[] = [
  {
    name: "Rain Jacket",
    picture: "rain-jacket",
    department: "Clothing",
    category: "Jackets",
    prices: [90, 320],
    pastimes: ["hiking", "running"],
    summaries: [
      "A waterproof, breathable shell for days when the forecast is wrong.",
      "A three-layer waterproof jacket that stands up to wind and driving rain.",
      "A lightweight waterproof layer that packs into its own pocket.",
    ],
    details: [
      "The seams are fully taped.",
      "The hood adjusts with one hand and fits over a helmet.",
      "Underarm zips let heat out on the climb.",
      "The pockets sit above a hip belt.",
      "The face fabric is recycled nylon.",
    ],
  },
  {
    name: "Down Jacket",
    picture: "down-jacket",
    department: "Clothing",
    category: "Jackets",
    prices: [140, 380],
    pastimes: ["winter", "camping"],
    summaries: [
      "A warm, insulated jacket for cold belays and colder evenings.",
      "Lofty recycled down in a windproof shell that weighs very little.",
      "A winter jacket with box baffles that leave no cold spots.",
    ],
    details: [
      "It packs down to the size of a water bottle.",
      "The down is treated to stay warm when damp.",
      "The hand pockets are lined with fleece.",
      "A drawcord at the hem keeps out draughts.",
    ],
  },
  {
    name: "Fleece",
    picture: "fleece",
    department: "Clothing",
    category: "Tops",
    prices: [45, 130],
    pastimes: ["hiking", "camping", "winter"],
    summaries: [
      "A soft, warm midlayer that dries quickly.",
      "A lightweight grid fleece that breathes when you work hard.",
      "A thick pile pullover for cool mornings at camp.",
    ],
    details: [
      "The half zip vents heat quickly.",
      "It is made from recycled polyester.",
      "Flat seams sit comfortably under a pack.",
      "The chest pocket holds a phone.",
    ],
  },
  {
    name: "Merino T-Shirt",
    picture: "t-shirt",
    department: "Clothing",
    category: "Tops",
    prices: [35, 80],
    pastimes: ["running", "hiking"],
    summaries: [
      "A fine merino wool tee that stays fresh for days.",
      "A lightweight wool base layer for running and summer walks.",
      "A breathable merino blend that is cool in the sun and warm in the shade.",
    ],
    details: [
      "The shoulder seams are set away from pack straps.",
      "It is machine washable.",
      "A nylon core makes the yarn last longer.",
      "The hem is cut longer at the back.",
    ],
  },
  {
    name: "Hiking Trousers",
    picture: "trousers",
    department: "Clothing",
    category: "Trousers and shorts",
    prices: [55, 150],
    pastimes: ["hiking", "winter"],
    summaries: [
      "Stretchy softshell trousers for scrambles and long days on the hill.",
      "Lightweight trousers that shrug off wind and showers.",
      "Tough canvas trousers that soften with every wash.",
    ],
    details: [
      "The knees are articulated and reinforced.",
      "The thigh pockets take a folded map.",
      "The ankles cinch around boots.",
      "The fabric dries in minutes.",
    ],
  },
  {
    name: "Trail Shorts",
    picture: "shorts",
    department: "Clothing",
    category: "Trousers and shorts",
    prices: [30, 75],
    pastimes: ["running"],
    summaries: [
      "Lightweight running shorts with four-way stretch.",
      "Quick-drying shorts for hot trails and cold swims.",
      "Breathable shorts with a soft, wide waistband.",
    ],
    details: [
      "A zipped pocket keeps keys safe.",
      "The mesh liner prevents chafing.",
      "Reflective trim shows up at dusk.",
      "They are made from recycled polyester.",
    ],
  },
  {
    name: "Wool Beanie",
    picture: "beanie",
    department: "Clothing",
    category: "Hats and gloves",
    prices: [18, 45],
    pastimes: ["winter", "camping"],
    summaries: [
      "A warm rib-knit hat in soft merino wool.",
      "A chunky lambswool hat for frosty starts.",
      "A double-layer winter hat that covers the ears.",
    ],
    details: [
      "A fleece band stops any itch.",
      "The deep cuff folds up or down.",
      "It keeps its shape after washing.",
      "It is knitted in one piece.",
    ],
  },
  {
    name: "Insulated Mittens",
    picture: "mittens",
    department: "Clothing",
    category: "Hats and gloves",
    prices: [30, 95],
    pastimes: ["winter"],
    summaries: [
      "Warm, waterproof mittens for deep winter.",
      "Windproof mittens with a soft wool lining.",
      "Lightweight mittens that pull on over thin gloves.",
    ],
    details: [
      "The leather palms grip poles and ice axes.",
      "Long cuffs seal out snow.",
      "The liners come out to dry.",
      "Wrist loops stop them blowing away.",
    ],
  },
  {
    name: "Hiking Boots",
    picture: "hiking-boot",
    department: "Footwear",
    category: "Boots",
    prices: [110, 280],
    pastimes: ["hiking"],
    summaries: [
      "Waterproof leather boots for rough ground and heavy packs.",
      "Lightweight waterproof boots that need no breaking in.",
      "Supportive suede boots for long days in the mountains.",
    ],
    details: [
      "Deep lugs grip on mud and wet rock.",
      "A rubber toe cap takes the knocks.",
      "They can be resoled.",
      "The padded collar holds the ankle without rubbing.",
      "A wide fit leaves room for thick socks.",
    ],
  },
  {
    name: "Winter Boots",
    picture: "winter-boot",
    department: "Footwear",
    category: "Boots",
    prices: [95, 240],
    pastimes: ["winter"],
    summaries: [
      "Insulated, waterproof boots for snow and slush.",
      "Warm boots with a removable wool felt liner.",
      "Tall leather boots that keep feet warm down to −25 °C.",
    ],
    details: [
      "The soft rubber sole grips on ice.",
      "The laces are easy to tie in gloves.",
      "A sealed shell keeps out meltwater.",
      "The fleece collar stops snow getting in.",
    ],
  },
  {
    name: "Trail Running Shoes",
    picture: "trail-shoe",
    department: "Footwear",
    category: "Shoes",
    prices: [85, 180],
    pastimes: ["running"],
    summaries: [
      "Cushioned running shoes for long distances on hard trails.",
      "Lightweight racing shoes with an aggressive grip.",
      "Waterproof trail shoes for running through the wet months.",
    ],
    details: [
      "A rock plate protects the forefoot.",
      "The mesh upper drains quickly.",
      "The toe box is roomy.",
      "Sticky rubber holds on wet stone.",
    ],
  },
  {
    name: "Merino Socks",
    picture: "socks",
    department: "Footwear",
    category: "Socks",
    prices: [14, 32],
    pastimes: ["hiking", "running", "winter"],
    summaries: [
      "Cushioned wool socks that prevent blisters.",
      "Warm, thick socks for cold days on the hill.",
      "Lightweight, breathable socks for fast days.",
    ],
    details: [
      "The toe is seamless.",
      "The heel is reinforced.",
      "An elastic arch band keeps them in place.",
      "They dry overnight.",
    ],
  },
  {
    name: "Backpack",
    picture: "backpack",
    department: "Packs",
    category: "Backpacks",
    prices: [60, 240],
    pastimes: ["hiking", "winter"],
    summaries: [
      "A comfortable pack for full days in the hills.",
      "A lightweight pack that carries enough for a hut-to-hut trek.",
      "A tough, waterproof pack for climbing and winter walks.",
    ],
    details: [
      "The ventilated back adjusts to your height.",
      "A rain cover is stowed in the base.",
      "Side pockets hold a bottle within reach.",
      "The padded hip belt takes the load.",
    ],
  },
  {
    name: "Duffel Bag",
    picture: "duffel",
    department: "Packs",
    category: "Travel bags",
    prices: [65, 170],
    pastimes: ["camping"],
    summaries: [
      "A waterproof holdall that survives roof racks and baggage belts.",
      "A roomy travel bag in recycled ripstop fabric.",
      "An expedition bag that folds into its own end pocket.",
    ],
    details: [
      "Shoulder straps turn it into a pack.",
      "A separate compartment takes muddy gear.",
      "The zips are lockable.",
      "The base is padded.",
    ],
  },
  {
    name: "Tent",
    picture: "tent",
    department: "Camping",
    category: "Tents",
    prices: [160, 590],
    pastimes: ["camping"],
    summaries: [
      "A freestanding two-person tent that pitches in five minutes.",
      "A lightweight backpacking tent with room to sit up.",
      "A four-season dome that stays quiet in a gale.",
    ],
    details: [
      "The flysheet and groundsheet are fully waterproof.",
      "The porch has space for packs and wet gear.",
      "Roof vents reduce condensation.",
      "The aluminium poles are colour-coded.",
    ],
  },
  {
    name: "Sleeping Bag",
    picture: "sleeping-bag",
    department: "Camping",
    category: "Sleeping bags",
    prices: [90, 420],
    pastimes: ["camping", "winter"],
    summaries: [
      "A warm down bag for three-season camping.",
      "A lightweight summer bag that packs very small.",
      "A synthetic winter bag that insulates even when damp.",
    ],
    details: [
      "The shaped hood and collar trap heat.",
      "The two-way zip does not snag.",
      "A compression sack is included.",
      "The foot box is waterproof.",
    ],
  },
  {
    name: "Insulated Bottle",
    picture: "bottle",
    department: "Camping",
    category: "Kitchen",
    prices: [22, 48],
    pastimes: ["hiking", "camping", "running"],
    summaries: [
      "A steel vacuum flask that keeps tea hot for twelve hours.",
      "A leakproof bottle that keeps water cold all day.",
      "A lightweight flask that slips into a side pocket.",
    ],
    details: [
      "The wide mouth takes ice cubes.",
      "The powder coat is easy to grip.",
      "It is dishwasher safe.",
      "The lid has a carrying loop.",
    ],
  },
  {
    name: "Camp Mug",
    picture: "mug",
    department: "Camping",
    category: "Kitchen",
    prices: [12, 34],
    pastimes: ["camping"],
    summaries: [
      "An enamel mug for coffee by the fire.",
      "A double-walled steel mug that keeps drinks warm.",
      "A lightweight titanium mug that can go on the stove.",
    ],
    details: [
      "It holds 400 ml.",
      "The rolled rim resists chips.",
      "The handle stays cool.",
      "It stacks with others of its size.",
    ],
  },
  {
    name: "Lantern",
    picture: "lantern",
    department: "Camping",
    category: "Lighting",
    prices: [25, 85],
    pastimes: ["camping"],
    summaries: [
      "A rechargeable lantern with a warm, dimmable light.",
      "A waterproof LED lamp that runs for a week of evenings.",
      "A compact camping light that also charges a phone.",
    ],
    details: [
      "It charges over USB-C.",
      "The handle hangs from a tent loop.",
      "A red mode preserves night vision.",
      "The rubber base absorbs drops.",
    ],
  },
];
